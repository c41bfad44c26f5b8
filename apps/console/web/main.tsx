import 'uplot/dist/uPlot.min.css';
import './styles/base.css';
import './styles/sections.css';
import './styles/narrow.css';

import { createRoot } from 'react-dom/client';

import { App } from './app';

const root = document.getElementById('root');
if (root) createRoot(root).render(<App />);
