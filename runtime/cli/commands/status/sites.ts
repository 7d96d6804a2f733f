// `systole status` with several hosts: asks all at once, and prints one line for each.

import { LEVELS, type Level } from "../../../advice/status/check.ts";
import { checkStatus } from "../../../client/diagnostics/check.ts";
import { asLines } from "../../../model/one-line.ts";
import { withRedactedAttributes } from "../../../model/status/attributes.ts";
import type { ClusterStatus } from "../../../model/status/schema.ts";
import { EXIT, SystoleError } from "../../../os/errors.ts";
import { CommandExit, failureData } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { displayWidth, line, span } from "../../render/text.ts";
import { type SessionOptions, withClient } from "../../session.ts";
import { type Rating, ratingOf, summaryOf, unknownRating } from "./check.ts";

/** A site that is known to be down outranks one that cannot be asked. */
const WORST_FIRST: readonly Level[] = [2, 3, 1, 0];
const TONES = ["good", "warn", "bad", "bad"] as const;
const STATE_COLUMNS = Math.max(...LEVELS.map((state) => state.length));

interface SitesOptions extends SessionOptions {
  readonly check?: true;
}

/** It has either `status` or `error`. */
interface Site extends Rating {
  readonly host: string;
  readonly status?: ClusterStatus;
  readonly error?: object;
}

export async function printSites(io: CliIo, options: SitesOptions, hosts: readonly string[]): Promise<void> {
  const lineOf = (site: Site): string => siteLine(io, site, Math.max(...hosts.map(displayWidth)));
  // Prompts of several ssh processes would mix on one terminal.
  const asked = hosts.map((host) => askSite(io, { ...options, host, isUnattended: true }));
  const printsAtOnce = !options.json && !options.check;
  const sites = await Promise.all(
    asked.map(async (answer) => {
      const site = await answer;
      if (printsAtOnce) io.out(asLines([lineOf(site)]));
      return site;
    }),
  );

  const worst = WORST_FIRST.find((level) => sites.some((site) => site.level === level)) ?? 0;
  if (options.json) io.out(`${JSON.stringify(sites)}\n`);
  else if (options.check)
    io.out(asLines([headline(sites, worst), ...sites.map(lineOf)].map((text) => text.replaceAll("|", "/"))));

  if (options.check && worst !== 0) throw new CommandExit(worst);
  if (sites.some(({ error }) => error !== undefined)) throw new CommandExit(EXIT.unavailable);
}

async function askSite(io: CliIo, options: SessionOptions & { readonly host: string }): Promise<Site> {
  const { host } = options;
  try {
    const check = await withClient(io, options, checkStatus);
    const status = { ...check.status, nodes: check.status.nodes.map(withRedactedAttributes) };
    return { host, ...ratingOf(check), status };
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return { host, ...unknownRating(error.message.replace(`${host}: `, "")), ...failureData(error) };
  }
}

function siteLine(io: CliIo, { host, level, state, texts, error }: Site, hostColumns: number): string {
  const name = `${host}${" ".repeat(hostColumns - displayWidth(host))}  `;
  const spans = [span(name), span(state.padEnd(STATE_COLUMNS), TONES[level]), span(`  ${summaryOf(texts)}`)];
  // An error is not cut off, because it ends with what to do.
  return line(spans, { ...renderOptions(io), ...(error && { width: Number.POSITIVE_INFINITY }) });
}

/** The first line, which is all that some monitoring systems show. */
function headline(sites: readonly Site[], worst: Level): string {
  const others = sites.filter(({ level }) => level !== 0).map(({ host, state }) => `${host} is ${state}`);
  const count = `${sites.length - others.length} of ${sites.length} sites are OK`;
  return `SYSTOLE ${LEVELS[worst]} - ${summaryOf([count, ...others])}`;
}
