import { useLayoutEffect, useState, type ReactNode } from 'react';

import logo from './logo.svg';

const THEME_KEY = 'theme';

export function TopBar({ subject, children }: { readonly subject: string | undefined; readonly children: ReactNode }): ReactNode {
  return (
    <header className="top">
      <h1>
        <img src={logo} alt="" width={22} height={22} /> DAOS <span className="muted">{subject}</span>
      </h1>
      {children}
      <ThemeSelect />
    </header>
  );
}

function ThemeSelect(): ReactNode {
  const [theme, setTheme] = useState(() => localStorage.getItem(THEME_KEY) ?? 'auto');
  useLayoutEffect(() => {
    document.documentElement.dataset['theme'] = theme;
    localStorage.setItem(THEME_KEY, theme);
  }, [theme]);
  return (
    <select aria-label="Theme" value={theme} onChange={({ target }) => setTheme(target.value)}>
      <option value="auto">Auto</option>
      <option value="light">Light</option>
      <option value="dark">Dark</option>
    </select>
  );
}
