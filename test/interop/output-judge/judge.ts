// Compares the output of our crm_mon and crm_resource with that of Debian's, on the reference cases of Pacemaker's
// scheduler.

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { childrenNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { configSection, configuredNodes } from "../../../runtime/model/cib/sections.ts";
import { REFERENCE_CASES } from "../../reference-cases.ts";
import { callTool } from "../../unit/pacemaker-tools/call-tool.ts";
import { KNOWN_DIFFERENCES, RESPELLINGS } from "./differences.ts";

const CASES = join(REFERENCE_CASES, "cts");

/** NODE, RESOURCE, PRIMITIVE and PARAMETER are chosen from each CIB. */
export const CALLS = [
  "crm_mon -1",
  "crm_mon -1 -rRfAcL",
  "crm_mon -1 -ncrft",
  "crm_mon -1 -rbo",
  "crm_mon -1 -nb --include=options",
  "crm_mon -s",
  "crm_mon -1 -rfA --node NODE",
  "crm_mon -1 -o -L --resource RESOURCE",
  "crm_mon --output-as=xml",
  "crm_mon -X -n --resource RESOURCE",
  "crm_resource --list",
  "crm_resource --locate --resource RESOURCE",
  "crm_resource --query-xml --resource RESOURCE",
  "crm_resource --get-parameter PARAMETER --resource PRIMITIVE",
];

export const EQUAL = "equal";
export const REFUSED = "refused by Debian's tools";
export const UNEXPLAINED = "UNEXPLAINED";

export interface Verdict {
  readonly name: string;
  readonly call: string;
  /** One of the three above, or the reason for the difference. */
  readonly outcome: string;
  /** For a difference that no respelling removes. */
  readonly outputs?: { readonly debian: string; readonly ours: string };
}

export const caseNames = (): string[] =>
  readdirSync(CASES).flatMap((file) => (file.endsWith(".xml") ? [file.slice(0, -".xml".length)] : []));

const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex");

/** The same choice in each run, but another one for each key. */
export function sample<Item>(items: readonly Item[], key: string, count: number): Item[] {
  const ranked = items.map((item, index) => ({ item, rank: hashOf(`${key} ${index}`) }));
  return ranked
    .sort((one, other) => (one.rank < other.rank ? -1 : 1))
    .slice(0, count)
    .map(({ item }) => item);
}

/** Without those for which the CIB has nothing. */
function placeholders(name: string, cib: Element): Record<string, string | undefined> {
  const below = (parent: Element | undefined): Element[] =>
    (parent?.children ?? [])
      .filter((child) => ["primitive", "group", "clone", "bundle"].includes(child.name))
      .flatMap((child) => [child, ...below(child)]);
  const resources = below(configSection(cib, "resources"));
  const parameters = resources.flatMap((resource) =>
    childrenNamed(resource, "instance_attributes").flatMap((set) =>
      childrenNamed(set, "nvpair").map((pair) => ({ resource, pair })),
    ),
  );
  const [parameter] = sample(parameters, name, 1);
  return {
    NODE: sample(configuredNodes(cib), name, 1)[0]?.attributes["uname"],
    RESOURCE: sample(resources, name, 1)[0]?.attributes["id"],
    PRIMITIVE: parameter?.resource.attributes["id"],
    PARAMETER: parameter?.pair.attributes["name"],
  };
}

/** The time of the call is all that is normalised. */
const comparable = (code: number | null, out: string): string =>
  `${out.replace(/^( {2}\* Last updated: | {4}<last_update time=).*/m, "$1")}exit ${code}\n`;

/** crm_mon exits with 0 even if it cannot read the file. */
const REFUSAL = /Could not connect to the CIB|Update does not conform|schema validation/i;

function askDebian(file: string, text: string, words: readonly string[], cache: string | undefined): string {
  const saved = cache && join(cache, hashOf(`${words.join(" ")} ${process.env["TZ"]} ${text}`));
  if (saved && existsSync(saved)) return readFileSync(saved, "utf8");
  const [program = "", ...args] = words;
  const env = { ...process.env, CIB_file: file, LC_ALL: "C" };
  const run = spawnSync(program, args, { env, encoding: "utf8", maxBuffer: 1 << 28 });
  if (run.error !== undefined) throw run.error;
  const isRefused = run.signal !== null || REFUSAL.test(run.stderr + run.stdout);
  const answer = isRefused ? REFUSED : comparable(run.status, run.stdout);
  if (saved) writeFileSync(saved, answer);
  return answer;
}

/** A difference is explained by the first respelling of the input after which both tools agree. */
async function judgeCall(name: string, original: string, words: readonly string[], file: string, cache?: string) {
  let text = original;
  let outputs = { debian: "", ours: "" };
  for (const { reason, respell } of [{ reason: EQUAL, respell: (same: string) => same }, ...RESPELLINGS]) {
    const next = respell(text);
    if (next === text && reason !== EQUAL) continue;
    text = next;
    writeFileSync(file, text);
    const debian = askDebian(file, text, words, cache);
    if (debian === REFUSED) return { outcome: REFUSED };
    const { code, out } = await callTool(words[0] ?? "", words.slice(1), { env: { CIB_file: file } });
    outputs = { debian, ours: comparable(code, out) };
    if (outputs.ours === debian) return { outcome: reason };
  }
  const { debian, ours } = outputs;
  const known = KNOWN_DIFFERENCES.find(
    ({ cases, parts }) => cases.includes(name) && debian.replace(parts, "") === ours.replace(parts, ""),
  );
  return { outcome: known?.reason ?? UNEXPLAINED, outputs };
}

/** @param cache a directory for the answers of Debian's tools */
export async function judgeCase(name: string, calls: readonly string[], cache?: string): Promise<Verdict[]> {
  const text = readFileSync(join(CASES, `${name}.xml`), "utf8");
  const values = placeholders(name, parseXml(text));
  const directory = mkdtempSync(join(tmpdir(), "systole-output-"));
  if (cache !== undefined) mkdirSync(cache, { recursive: true });
  const verdicts: Verdict[] = [];
  try {
    for (const call of calls) {
      const words = call.split(" ").map((word) => (Object.hasOwn(values, word) ? values[word] : word));
      if (!words.every((word) => word !== undefined)) continue;
      verdicts.push({ name, call, ...(await judgeCall(name, text, words, join(directory, "cib.xml"), cache)) });
    }
    return verdicts;
  } finally {
    rmSync(directory, { recursive: true });
  }
}
