// Logs a run's events and findings to the terminal, and to a directory beside the nodes' logs.

import { appendFileSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export class Journal {
  readonly directory: string;
  /** Deduplicated per round. */
  readonly findings = new Set<string>();
  round = 0;

  constructor(campaign = "databases") {
    this.directory = mkdtempSync(join(tmpdir(), `systole-${campaign}-`));
  }

  note(text: string): void {
    const line = `${new Date().toISOString().slice(11, 23)} ${text.trimEnd()}\n`;
    process.stdout.write(line);
    appendFileSync(join(this.directory, "journal.txt"), line);
  }

  finding(text: string): void {
    const finding = `round ${this.round}: ${text}`;
    if (!this.findings.has(finding)) this.note(`FINDING ${finding}`);
    this.findings.add(finding);
  }
}
