import type { ReactNode } from 'react';

import { formatTime } from './format';
import { TopBar } from './top_bar';

const SECTIONS = ['Performance', 'Pools', 'Ranks', 'Events'];

interface HeaderProps {
  readonly system?: string | undefined;
  readonly updatedMs?: number | undefined;
  readonly hasSections?: boolean;
}

export function Header({ system, updatedMs, hasSections = false }: HeaderProps): ReactNode {
  return (
    <TopBar subject={system}>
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
    </TopBar>
  );
}
