// The built page of the console.

import { readFileSync } from "node:fs";
import { releaseFile } from "../plugin-host/release.ts";

const ICON = encodeURIComponent(
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24"><rect width="24" height="24" rx="6" fill="#d6336c"/>' +
    '<path d="M3 12h4l2.5-6 4.5 12 2.5-6H21" fill="none" stroke="#fff" stroke-width="2" stroke-linejoin="round"/></svg>',
);

export type AssetName = "console.js" | "console.css";

export function assetPath(name: AssetName): string {
  return releaseFile(`dist/console/${name}`, `console/${name}`);
}

export function readAsset(name: AssetName): string {
  return readFileSync(assetPath(name), "utf8");
}

/** `head` and `body` are markup: they load the style sheet and the script, or contain them. */
export function pageHtml(head: string, body: string): string {
  return [
    '<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    `<title>Systole</title>\n<link rel="icon" href="data:image/svg+xml,${ICON}">\n${head}\n</head>`,
    `<body>\n<noscript>The console needs JavaScript.</noscript>\n<div id="app"></div>\n${body}\n</body>\n</html>\n`,
  ].join("\n");
}
