// Derives from the sandbox's types which options each function takes, and which fields its results have.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { type Node, parseSync } from "oxc-parser";

/** The declarations of some files by name. A name has several if it is overloaded, or both a class and an interface. */
export type Declarations = ReadonlyMap<string, readonly Node[]>;

const CONTAINERS = ["TSModuleDeclaration", "TSModuleBlock", "ExportNamedDeclaration", "Program"];

function childrenOf(node: Node): Node[] {
  return Object.values(node)
    .flat()
    .filter((child) => typeof child?.type === "string");
}

/** The last part of a name such as `tls.ConnectionOptions`. */
function nameOf(node: Node | null | undefined): string | undefined {
  if (node?.type === "TSQualifiedName") return node.right.name;
  if (node?.type === "MemberExpression") return nameOf(node.property);
  return node?.type === "Identifier" ? node.name : undefined;
}

function collect(node: Node, into: Map<string, Node[]>): void {
  if (CONTAINERS.includes(node.type)) {
    for (const child of childrenOf(node)) collect(child, into);
    return;
  }
  const name = "id" in node ? nameOf(node.id) : undefined;
  if (name !== undefined) into.set(name, [...(into.get(name) ?? []), node]);
}

const parsed = new Map<string, Declarations>();

function declarationsIn(file: string): Declarations {
  const known = parsed.get(file);
  if (known !== undefined) return known;

  const [, name = "", path = ""] = /^((?:@[^/]+\/)?[^/]+)\/(.*)$/.exec(file) ?? [];
  const directory = dirname(createRequire(import.meta.url).resolve(`${name}/package.json`));
  const declarations = new Map<string, Node[]>();
  collect(parseSync(file, readFileSync(join(directory, path), "utf8")).program, declarations);
  parsed.set(file, declarations);
  return declarations;
}

/** `files`: such as `@types/node/fs.d.ts`. A name means what the first file that has it declares. */
export function readDeclarations(...files: readonly string[]): Declarations {
  return new Map(files.toReversed().flatMap((file) => [...declarationsIn(file)]));
}

const isClass = (node: Node): boolean => node.type === "ClassDeclaration";

/**
 * The members of the object types in a type. Functions, instances of classes and file handles are values, not sets of
 * options.
 */
function membersOf(declarations: Declarations, node: Node, seen = new Set<string>()): string[] {
  const inner = (nodes: readonly Node[]): string[] => nodes.flatMap((one) => membersOf(declarations, one, seen));

  if (["TSFunctionType", "TSIndexSignature", "TSMethodSignature"].includes(node.type)) return [];
  if (node.type === "TSPropertySignature") return node.computed ? [] : [nameOf(node.key) ?? ""];
  if (node.type !== "TSTypeReference" && node.type !== "TSInterfaceHeritage") return inner(childrenOf(node));

  const name = nameOf(node.type === "TSTypeReference" ? node.typeName : node.expression) ?? "";
  const [, picked] = node.typeArguments?.params ?? [];
  if (name === "Pick" && picked !== undefined) return literalsIn(picked);
  const declared =
    seen.has(name) || name === "FileHandle" || declarations.get(name)?.some(isClass)
      ? []
      : (declarations.get(name) ?? []);
  seen.add(name);
  const members = inner([...declared, ...(node.typeArguments?.params.slice(0, 1) ?? [])]);
  return name === "Omit" && picked !== undefined ? members.filter((one) => !literalsIn(picked).includes(one)) : members;
}

function literalsIn(node: Node): string[] {
  return node.type === "Literal" ? [String(node.value)] : childrenOf(node).flatMap(literalsIn);
}

const unique = (names: readonly string[]): string[] => [...new Set(names)].sort();

function classMembers(declarations: Declarations, name: string): Node[] {
  return (declarations.get(name) ?? []).flatMap((node) => (node.type === "ClassDeclaration" ? node.body.body : []));
}

/** The methods of a class, such as `Server.listen`. */
export function methodsOf(declarations: Declarations, name: string): string[] {
  const methods = classMembers(declarations, name).flatMap((member) =>
    member.type === "MethodDefinition" && member.kind === "method" && !member.computed
      ? [`${name}.${nameOf(member.key)}`]
      : [],
  );
  return unique(methods);
}

/** The options of a function, of a class's constructor, or of a method. */
export function optionsOf(declarations: Declarations, name: string): string[] {
  const [owner = "", method = "constructor"] = name.split(".");
  const methods = classMembers(declarations, owner).flatMap((member) =>
    member.type === "MethodDefinition" && nameOf(member.key) === method ? [member.value] : [],
  );
  const parameters = [...(declarations.get(name) ?? []), ...methods].flatMap((node): Node[] =>
    "params" in node ? node.params : [],
  );
  return unique(parameters.flatMap((parameter) => membersOf(declarations, parameter)));
}

/** The data fields of a class, or the members of an interface. */
export function fieldsOf(declarations: Declarations, name: string): string[] {
  const ofClass = classMembers(declarations, name).flatMap((member) => {
    const isField =
      member.type === "PropertyDefinition" || (member.type === "MethodDefinition" && member.kind === "get");
    const isFunction =
      member.type === "PropertyDefinition" &&
      ["TSFunctionType", "TSTypeQuery"].includes(member.typeAnnotation?.typeAnnotation.type ?? "");
    return isField &&
      !isFunction &&
      !("accessibility" in member && member.accessibility === "private") &&
      !member.static &&
      !member.computed
      ? [nameOf(member.key) ?? ""]
      : [];
  });
  const others = (declarations.get(name) ?? []).filter(({ type }) => type === "TSInterfaceDeclaration");
  return unique([...ofClass, ...others.flatMap((node) => membersOf(declarations, node))]);
}
