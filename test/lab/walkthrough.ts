// Follows a walkthrough of the manual. The comment above a block names its step, and the machines that run it at once:
//
//   <!-- not run: STEP, on n1 n2 -->
//
// An `sh` block must succeed. A `console` block has one query, which is repeated until it prints what the page shows.

import assert from "node:assert/strict";
import { type Block, readPage } from "../docs/pages.ts";
import { sameShape } from "../docs/shape.ts";
import { eventually } from "../eventually.ts";
import type { Cluster } from "./cluster.ts";
import { judged } from "./safety/judge.ts";

/** Flags of `cluster init` for a busy test machine that may refuse real-time priority. */
export const PATIENT = "--detection-timeout 5s --set persistTimeoutMs=20000 --set warnWithoutPriority=false";

/** Runs a script on a machine, asserts that it succeeds, and resolves with its output. */
export type Shell = (machine: string, script: string) => Promise<string>;

interface Instruction extends Block {
  readonly step: string;
  readonly machines: readonly string[];
}

export class Walkthrough {
  readonly #cluster: Cluster;
  readonly #page: string;
  readonly #shell: Shell;
  #remaining: readonly Instruction[];
  #token = "";

  constructor(cluster: Cluster, page: string, shell: Shell) {
    this.#cluster = cluster;
    this.#page = page;
    this.#shell = shell;
    this.#remaining = readPage(page).blocks.flatMap((block) => {
      const [, step, machines] = /^([a-z ]+), on (.+)$/.exec(block.note?.value ?? "") ?? [];
      return step === undefined || machines === undefined ? [] : [{ ...block, step, machines: machines.split(" ") }];
    });
  }

  /** Runs the blocks of a step, which must expose nothing. Resolves with the outputs on the machine "client". */
  async follow(name: string, shell = this.#shell): Promise<string[]> {
    const instructions = this.#remaining.filter(({ step }) => step === name);
    assert.ok(instructions.length > 0, `no step "${name}" is left`);
    this.#remaining = this.#remaining.filter(({ step }) => step !== name);

    return await judged(this.#cluster, this.#page, () => this.#runAll(shell, instructions));
  }

  /** Fails if the page has a step that the test has not followed, other than the steps that another test follows. */
  assertFinished(...followedElsewhere: readonly string[]): void {
    const remainingSteps = this.#remaining.map(({ step }) => step);
    assert.deepEqual(remainingSteps, followedElsewhere);
  }

  async #runAll(shell: Shell, instructions: readonly Instruction[]): Promise<string[]> {
    const responses: string[] = [];
    for (const { language, text, machines } of instructions) {
      const runs = machines.map(async (machine) => {
        const output = await (language === "sh" ? this.#run(shell, machine, text) : query(shell, machine, text));
        if (machine === "client") responses.push(output);
      });
      await Promise.all(runs);
    }
    return responses;
  }

  async #run(shell: Shell, machine: string, script: string): Promise<string> {
    const adapted = script.replace("TOKEN", this.#token).replace(/cluster init \S+/, `$& ${PATIENT}`);
    const output = await shell(machine, adapted);
    this.#token = joinToken(output) ?? this.#token;
    return output;
  }
}

/** The token in the output of `cluster init`. */
export function joinToken(output: string): string | undefined {
  return /systole cluster join (\S+)/.exec(output)?.[1];
}

function query(shell: Shell, machine: string, text: string): Promise<string> {
  const [command = "", ...shown] = text.replace("$ ", "").split("\n");
  return eventually(async () => {
    const printed = await shell(machine, command);
    assert.ok(sameShape(shown, printed.split("\n")), printed);
    return printed;
  }, command);
}
