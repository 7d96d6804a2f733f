// Logs a run's events and findings to the terminal, and to a directory beside the nodes' logs.

import { appendFileSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export class Journal {
  readonly directory: string;
  /** Deduplicated per round. */
  readonly findings = new Set<string>();
  round = 0;
  /** The administrator's step in this round. */
  step: string | undefined;

  constructor(campaign = "databases") {
    this.directory = mkdtempSync(join(tmpdir(), `systole-${campaign}-`));
  }

  get title(): string {
    return `round ${this.round}${this.step === undefined ? "" : ` (${this.step})`}`;
  }

  note(text: string): void {
    const line = `${new Date().toISOString().slice(11, 23)} ${text.trimEnd()}\n`;
    process.stdout.write(line);
    appendFileSync(join(this.directory, "journal.txt"), line);
  }

  finding(text: string): void {
    const finding = `${this.title}: ${text}`;
    if (!this.findings.has(finding)) this.note(`FINDING ${finding}`);
    this.findings.add(finding);
  }
}
