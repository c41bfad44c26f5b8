import '@daos/console-app/web/styles/base.css';
import '@daos/console-app/web/styles/narrow.css';
import './styles/controls.css';
import './styles/lists.css';
import './styles/dialogs.css';
import './styles/narrow.css';

import { createRoot } from 'react-dom/client';

import { App } from './app';

// A browser would leave the page to show a file that is dropped beside the target, and refuse a drop that directly follows a dragenter.
for (const type of ['dragenter', 'dragover', 'drop']) addEventListener(type, (event) => event.preventDefault());

const root = document.getElementById('root');
if (root) createRoot(root).render(<App />);
