// Link targets in the documentation exist: pages, headings and project files.

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, normalize, relative } from "node:path";
import { test } from "node:test";
import { allPages, type Page, ROOT, readPage, runtimePages } from "./pages.ts";

const pages = allPages();

/** A page without its code blocks. */
function prose({ text }: Page): string {
  return text.replace(/^```[\s\S]*?^```$/gm, "");
}

/** The anchors of a page's headings, as Markdown renderers generate them. */
function anchorsOf(text: string): Set<string> {
  const headings = text.replace(/^```[\s\S]*?^```$/gm, "").matchAll(/^#+ (.+)$/gm);
  return new Set(
    [...headings].map(([, heading = ""]) =>
      heading
        .toLowerCase()
        .replace(/[^\p{L}\p{N} _-]/gu, "")
        .replaceAll(" ", "-"),
    ),
  );
}

test("each link leads to a file and a heading in it, and none leads out of the packages", () => {
  const { files } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const isPackaged = (path: string) => files.includes(path.split("/")[0]);
  const broken: string[] = [];
  for (const page of [...pages, ...runtimePages()]) {
    for (const [, link = ""] of prose(page).matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^[a-z]+:/.test(link)) continue;
      const [path = "", anchor] = link.split("#");
      const file = path === "" ? page.path : normalize(join(dirname(page.path), path));
      const isThere = existsSync(join(ROOT, file)) && (isPackaged(file) || !isPackaged(page.path));
      if (!isThere || (anchor !== undefined && !anchorsOf(readFileSync(join(ROOT, file), "utf8")).has(anchor)))
        broken.push(`${page.path}: ${link}`);
    }
  }
  assert.deepEqual(broken, []);
});

test("the index links to every page", () => {
  const index = readPage("docs/README.md");
  const missing = pages.filter(
    ({ path }) => path !== index.path && !index.text.includes(`](${relative("docs", path)})`),
  );
  assert.deepEqual(
    missing.map(({ path }) => path),
    [],
  );
});

test("each path that a developer's page names exists", () => {
  const missing: string[] = [];
  const internals = pages.filter(({ path }) => /^docs\/internals\/|^CONTRIBUTING/.test(path));
  for (const page of [...internals, ...runtimePages()]) {
    for (const [, path = ""] of prose(page).matchAll(/`((?:runtime|sdk|plugins|templates|test|docs)\/[\w./-]*)`/g)) {
      if (!existsSync(join(ROOT, path))) missing.push(`${page.path}: ${path}`);
    }
  }
  assert.deepEqual(missing, []);
});

test("figures in README.md are those of docs/performance.md", () => {
  const section = /^## Figures\n([\s\S]*?)^## /m.exec(readFileSync(join(ROOT, "README.md"), "utf8"))?.[1] ?? "";
  const figures = section.match(/\d[\d.,]*\d|\d/g) ?? [];
  const known: readonly string[] =
    readFileSync(join(ROOT, "docs/performance.md"), "utf8").match(/\d[\d.,]*\d|\d/g) ?? [];
  assert.ok(figures.length > 2);
  assert.deepEqual(
    figures.filter((figure) => !known.includes(figure)),
    [],
  );
});
