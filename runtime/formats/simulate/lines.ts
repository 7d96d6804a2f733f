// Builds nested lists in crm_simulate's format: a star for each item, and two spaces of indentation for each level.

export class Lines {
  readonly lines: string[] = [];
  #level = 1;

  item(text: string): void {
    this.lines.push(`${"  ".repeat(this.#level)}* ${text}`);
  }

  list(header: string, content: () => void): void {
    this.item(`${header}:`);
    this.#level += 1;
    content();
    this.#level -= 1;
  }

  gap(): void {
    this.lines.push("");
  }
}
