/** The files of the page, all of them text, by their URL path. `scripts/build_web.mjs` generates the module. */
export declare const ASSETS: ReadonlyMap<string, string>;
