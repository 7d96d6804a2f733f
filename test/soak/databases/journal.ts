// What happened in a run and what was found: on the terminal, and in a directory beside the nodes' logs.

import { appendFileSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export class Journal {
  readonly directory: string;
  /** Each once in a round. */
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
