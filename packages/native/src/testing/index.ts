export { Ballast } from './ballast.js';
export { sameContent } from './same_content.js';
