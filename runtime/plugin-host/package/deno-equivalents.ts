// Detects Deno APIs in an author's file, and suggests replacements.

import type { Loader } from "esbuild";

/** The replacement for each member of `Deno`, by prefix. The first match counts. */
const MEMBERS: readonly (readonly [RegExp, string])[] = [
  [/^(Command|run|spawn)/, "ctx.$, ctx.run or node:child_process"],
  [/^connectTls|^startTls/, "node:tls or ctx.tcp"],
  [/^listenDatagram/, "ctx.udp"],
  [/^(connect|listen)/, "node:net or ctx.tcp"],
  [/^serve/, "ctx.daemon to start a server"],
  [/^createHttpClient/, "the option tls of fetch"],
  [/^(env|args)/, "ctx.params"],
  [/^exit/, "return, or throw an AgentError"],
  [/^(hostname|build|osRelease)/, "ctx.node or node:os"],
  [/^kill/, "ctx.daemon or ctx.processes"],
  [/^(stdout|stderr|inspect)/, "ctx.log or console"],
  [/^(read|write|open|create|l?stat|mkdir|remove|rename|chmod|copy|make|real|truncate)/, "node:fs/promises or ctx.fs"],
  [/^dlopen/, "full trust, and a native addon"],
];

const PACKAGES: Readonly<Record<string, string>> = {
  assert: "node:assert",
  async: "node:timers/promises or ctx.sleep",
  bytes: "node:buffer",
  crypto: "node:crypto",
  encoding: "node:buffer",
  fs: "node:fs/promises",
  http: "fetch",
  net: "node:net",
  path: "node:path",
  streams: "node:stream/web",
  uuid: "crypto.randomUUID()",
  yaml: "the npm package yaml",
};

const MARKER = "systoleDenoMarker";

export function jsrEquivalent(specifier: string): string {
  const [, scope, name = ""] = /^jsr:\/?@([^/]+)\/([^/@]+)/.exec(specifier) ?? [];
  if (scope === "std" && Object.hasOwn(PACKAGES, name)) return `Use ${PACKAGES[name]} instead`;
  const full = `@${scope}/${name}`;
  return `Install it into the plugin's directory with \`npx jsr add ${full}\`, and import "${full}"`;
}

/**
 * Finds a use of the global `Deno`, and returns a clause that begins with its line number. A file that tests for Deno
 * before it uses it is portable, and passes.
 */
export async function denoUse(text: string, loader: Loader): Promise<string | undefined> {
  if (!/\bDeno\s*\./.test(text)) return undefined;
  const esbuild = await import("esbuild");
  // The compiler knows a global from a comment, a string or a variable. What does not compile is reported by the build.
  const { code } = await esbuild
    .transform(text, { loader, define: { Deno: MARKER }, minifyWhitespace: true, legalComments: "none" })
    .catch(() => ({ code: "" }));
  const member = new RegExp(`${MARKER}\\.(\\w+)`).exec(code)?.[1];
  if (member === undefined || code.includes(`typeof ${MARKER}`) || /["']Deno["']\s*in\b/.test(code)) return undefined;
  const line = text.split("\n").findIndex((one) => one.includes(`Deno.${member}`)) + 1;
  const instead = MEMBERS.find(([start]) => start.test(member))?.[1] ?? "ctx, or the modules of Node.js,";
  return `${Math.max(1, line)} uses Deno.${member}, which a plugin does not have. Use ${instead} instead`;
}
