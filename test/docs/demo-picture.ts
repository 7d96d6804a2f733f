// Records docs/demo.svg, the picture in README.md: runs the demo in a terminal, kills the node of the web server, and
// keeps the screens before and after the failover. Run `npm run build`, then
// `node --import tsx test/docs/demo-picture.ts`.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../eventually.ts";
import { ROOT } from "./pages.ts";

const COLUMNS = 110;
const ROWS = 30;
const CELL = { width: 7.8, height: 17 } as const;
const MARGIN = 16;
const SECONDS_PER_SCREEN = 4;

const CSI = "\u001b[";
const STYLES: Readonly<Record<string, string>> = {
  "1": 'font-weight="bold" fill="#f0f6fc"',
  "2": 'fill="#8b949e"',
  "31": 'fill="#ff7b72"',
  "32": 'fill="#3fb950"',
  "33": 'fill="#d29922"',
};

async function record(): Promise<string[]> {
  const command = `stty cols ${COLUMNS} rows ${ROWS}; exec "${process.execPath}" dist/systole.mjs demo`;
  const { NO_COLOR: _, ...env } = process.env;
  const demo = spawn("script", ["--quiet", "--command", command, "/dev/null"], {
    cwd: ROOT,
    env: { ...env, LANG: "C.UTF-8" },
    stdio: ["pipe", "pipe", "inherit"],
  });
  let output = "";
  demo.stdout.setEncoding("utf8").on("data", (text: string) => {
    output += text;
  });
  // Each screen begins with "cursor home"; the last one may be incomplete.
  const screen = (): string => output.split(`${CSI}H`).at(-2) ?? "";
  const screenWith = (what: string, wanted: (text: string) => boolean): Promise<string> =>
    eventually(() => wanted(screen()) && screen(), what, { state: screen });
  const isIdle = (text: string): boolean => !/Transition|Starting|Stopped|Promoting|UNCLEAN/.test(text);
  try {
    const before = await screenWith("web runs on n2", (text) => text.includes("answers from n2") && isIdle(text));
    demo.stdin.write("2k");
    const after = await screenWith("web has failed over", (text) => /answers from n[13]/.test(text) && isIdle(text));
    return [before, after].map((text) => text.replace(/#token=\w+/, "#token=…"));
  } finally {
    demo.stdin.write("q");
    await once(demo, "close");
  }
}

/** One line of a screen. Each run of text is placed by its column, so that the columns line up in any font. */
function lineToSvg(line: string, row: number): string {
  let column = 0;
  let style = "";
  let spans = "";
  for (const part of `${CSI}0m${line}`.split(CSI).slice(1)) {
    const [, code = "", command, text = ""] = /^([\d;?]*)([a-zA-Z])(.*)$/.exec(part) ?? [];
    if (command === "m") style = STYLES[code.split(";").at(-1) ?? ""] ?? "";
    for (const { 0: words, index } of text.matchAll(/\S+(?: \S+)*/g)) {
      const escaped = words.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
      spans += `<tspan x="${(MARGIN + (column + index) * CELL.width).toFixed(1)}" ${style}>${escaped}</tspan>`;
    }
    column += text.length;
  }
  return spans === "" ? "" : `<text y="${MARGIN + (row + 1) * CELL.height}">${spans}</text>\n`;
}

/** The screens take turns. A viewer without animation shows the last one. */
function toSvg(screens: readonly string[]): string {
  const width = COLUMNS * CELL.width + 2 * MARGIN;
  const height = ROWS * CELL.height + MARGIN;
  const groups = screens.map((screen, index) => {
    const lines = screen.split(/\r+\n/).map(lineToSvg).join("");
    const opacity = index === screens.length - 1 ? 1 : 0;
    const delay = (index - screens.length) * SECONDS_PER_SCREEN;
    return `<g opacity="${opacity}" style="animation-delay: ${delay}s">\n${lines}</g>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}"
 font-family="Menlo, Consolas, DejaVu Sans Mono, monospace" font-size="13" fill="#c9d1d9">
<title>The demo of Systole: node n2 is killed, and its services fail over</title>
<style>
@keyframes turn { 0% { opacity: 1 } ${(100 / screens.length).toFixed(2)}%, 100% { opacity: 0 } }
@media (prefers-reduced-motion: no-preference) { g { animation: turn ${screens.length * SECONDS_PER_SCREEN}s step-end infinite } }
</style>
<rect width="${width}" height="${height}" rx="8" fill="#0d1117"/>
${groups.join("\n")}
</svg>
`;
}

writeFileSync(join(ROOT, "docs/demo.svg"), toSvg(await record()));
