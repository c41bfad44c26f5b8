import { useLayoutEffect, useState, type ReactNode } from 'react';

import { formatTime } from './format';
import logo from './logo.svg';

const SECTIONS = ['Performance', 'Pools', 'Ranks', 'Events'];
const THEME_KEY = 'theme';

interface HeaderProps {
  readonly system?: string | undefined;
  readonly updatedMs?: number | undefined;
  readonly hasSections?: boolean;
}

export function Header({ system, updatedMs, hasSections = false }: HeaderProps): ReactNode {
  return (
    <header className="top">
      <h1>
        <img src={logo} alt="" width={22} height={22} /> DAOS <span className="muted">{system}</span>
      </h1>
      {hasSections && (
        <nav aria-label="Sections">
          {SECTIONS.map((name) => (
            <a key={name} href={`#${name.toLowerCase()}`}>
              {name}
            </a>
          ))}
        </nav>
      )}
      <span className="muted updated">{updatedMs !== undefined && `Updated ${formatTime(updatedMs)}`}</span>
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
