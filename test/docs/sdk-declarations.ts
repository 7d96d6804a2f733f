// Renders the declarations that a module of the package exports, with their doc comments, as Markdown. It reads the
// built dist/types/.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Comment, type Node, type Program, parseSync } from "oxc-parser";

interface Module {
  readonly text: string;
  readonly program: Program;
  readonly comments: readonly Comment[];
}

export interface Exported {
  readonly name: string;
  readonly file: string;
  readonly markdown: string;
}

function read(file: string): Module {
  const text = readFileSync(file, "utf8");
  const { program, comments } = parseSync(file, text);
  return { text, program, comments };
}

/** The doc comment directly before a node. */
function docOf({ text, comments }: Module, node: Node): string {
  const comment = comments.findLast(({ end }) => end <= node.start);
  if (comment === undefined || text.slice(comment.end, node.start).trim() !== "") return "";
  const lines = comment.value.split("\n").map((line) => line.replace(/^\s*\*? ?/, "").trimEnd());
  return lines.join("\n").trim();
}

function codeOf({ text }: Module, start: number, end: number): string {
  return text.slice(start, end).replace(/^(export )?(declare )?|;$/g, "");
}

function inline(code: string): string {
  const line = code
    .replace(/\/\*\*.*?\*\/|\breadonly (?=[\w$]+\??:)/gs, "")
    .replace(/\s+/g, " ")
    .replaceAll("; }", " }")
    .trim();
  return line.includes("`") ? `\`\` ${line} \`\`` : `\`${line}\``;
}

/** A list with an item for each member. A member that is an object with documented members has a list of its own. */
function membersOf(module: Module, members: readonly Node[], indent: string): string[] {
  return members.flatMap((member) => {
    const code = codeOf(module, member.start, member.end);
    if (/^(#private|private )/.test(code)) return [];
    const doc = docOf(module, member).replaceAll("\n", " ");
    const item = (shown: string) => `${indent}- ${inline(shown)}${doc === "" ? "" : ` ${doc}`}`;
    const type = member.type === "TSPropertySignature" ? member.typeAnnotation?.typeAnnotation : undefined;
    if (type?.type !== "TSTypeLiteral" || !code.includes("/**")) return [item(code)];
    return [item(codeOf(module, member.start, type.start)), ...membersOf(module, type.members, `${indent}  `)];
  });
}

function render(module: Module, statement: Node, declaration: Node): string {
  const hasMembers = declaration.type === "TSInterfaceDeclaration" || declaration.type === "ClassDeclaration";
  const code = codeOf(module, statement.start, hasMembers ? declaration.body.start : statement.end).trim();
  const signature = code.includes("/**") ? `\`\`\`ts\n${code}\n\`\`\`` : inline(code);
  const members = hasMembers ? membersOf(module, declaration.body.body, "").join("\n") : "";
  const saysMore = !/^(interface|class) \w+$/.test(code);
  return [saysMore ? signature : "", docOf(module, statement), members].filter((part) => part !== "").join("\n\n");
}

function nameOf(declaration: Node): string {
  const id =
    declaration.type === "VariableDeclaration" ? declaration.declarations[0]?.id : Reflect.get(declaration, "id");
  assert.ok(id?.type === "Identifier", `a declaration without a name: ${declaration.type}`);
  return id.name;
}

const spelled = (name: Node): string => (name.type === "Identifier" ? name.name : "");

/** All exports of a declaration file, in the order in which each file declares them. */
export function exportsOf(file: string): Exported[] {
  const module = read(file);
  const from = (source: string) => exportsOf(join(dirname(file), source.replace(/\.js$/, ".d.ts")));
  return module.program.body.flatMap((statement): Exported[] => {
    if (statement.type === "ExportAllDeclaration") return from(statement.source.value);
    if (statement.type !== "ExportNamedDeclaration") return [];
    const { declaration, source, specifiers } = statement;
    if (declaration !== null)
      return [{ name: nameOf(declaration), file, markdown: render(module, statement, declaration) }];
    const names = specifiers.map(({ exported }) => spelled(exported));
    if (source === null) {
      const imported = module.program.body.flatMap((one) =>
        one.type === "ImportDeclaration" && one.specifiers.some(({ local }) => names.includes(local.name))
          ? from(one.source.value)
          : [],
      );
      return imported.filter(({ name }) => names.includes(name));
    }
    if (!source.value.startsWith("."))
      return names.map((name) => ({ name, file, markdown: `That of the package \`${source.value}\`.` }));
    const found = from(source.value).filter(({ name }) => names.includes(name));
    for (const name of names)
      assert.ok(
        found.some((one) => one.name === name),
        `${file}: ${name} was not found`,
      );
    return found;
  });
}
