// The mutation operators. They go by syntax alone, so that nobody chooses the mistakes.

import assert from "node:assert/strict";
import { type Node, parseSync, type Span, Visitor } from "oxc-parser";

interface Edit {
  readonly operator: "drop" | "negate" | "swallow";
  readonly start: number;
  readonly end: number;
  readonly replacement: string;
}

export interface Mutation extends Edit {
  /** Relative to the project's root. */
  readonly file: string;
  /** The file's text, unchanged. */
  readonly source: string;
  /** Unique. It contains no position, so it outlasts edits of other functions. */
  readonly key: string;
}

type Program = ReturnType<typeof parseSync>["program"];

function editsOf(program: Program, source: string): Edit[] {
  const edits: Edit[] = [];
  // Mutating these yields only a missing result or a TypeError, which any call reveals.
  const exempt = new Set<Span | null | undefined>();

  const add = (operator: Edit["operator"], { start, end }: Span, rewrite: (text: string) => string): void => {
    edits.push({ operator, start, end, replacement: rewrite(source.slice(start, end)) });
  };
  const drop = (statement: Span): void => {
    if (!exempt.has(statement)) add("drop", statement, () => "{}");
  };
  const negate = ({ test }: { readonly test: Span | null }): void => {
    if (test !== null) add("negate", test, (text) => `!(${text})`);
  };
  const exemptResult = ({ body }: { readonly body: Node | null }): void => {
    const last = body?.type === "BlockStatement" ? body.body.at(-1) : undefined;
    if (last?.type === "ReturnStatement") exempt.add(last);
  };

  new Visitor({
    FunctionDeclaration: exemptResult,
    FunctionExpression: exemptResult,
    ArrowFunctionExpression: exemptResult,
    MemberExpression({ object, optional }) {
      if (!optional) exempt.add(object);
    },
    VariableDeclarator({ id, init }) {
      if (id.type !== "Identifier") exempt.add(init);
    },

    ExpressionStatement: drop,
    ReturnStatement: drop,
    ThrowStatement: drop,
    BreakStatement: drop,
    ContinueStatement: drop,

    IfStatement: negate,
    ConditionalExpression: negate,
    WhileStatement: negate,
    DoWhileStatement: negate,
    ForStatement: negate,

    AwaitExpression(node) {
      if (!exempt.has(node)) add("swallow", node, (text) => `await (async () => ${text})().catch(() => undefined)`);
    },
    CatchClause({ body }) {
      // Dropping an only statement has the same effect.
      if (body.body.length > 1) add("swallow", body, () => "{}");
    },
  }).visit(program);
  return edits;
}

/** The functions, members and variables, outermost first. */
function declarationsOf(program: Program): { name: string; span: Span }[] {
  const declarations: { name: string; span: Span }[] = [];
  const add = (id: Node | null, span: Span): void => {
    if (id?.type === "Identifier" || id?.type === "PrivateIdentifier") declarations.push({ name: id.name, span });
  };

  new Visitor({
    FunctionDeclaration: (node) => add(node.id, node),
    VariableDeclarator: (node) => add(node.id, node),
    MethodDefinition: (node) => add(node.key, node),
    Property: (node) => add(node.key, node),
  }).visit(program);
  return declarations;
}

export function mutationsOf(file: string, source: string): Mutation[] {
  const { program, errors } = parseSync(file, source, { preserveParens: false });
  assert.deepEqual(errors, [], `${file} does not parse`);
  const declarations = declarationsOf(program);
  const counts = new Map<string, number>();

  return editsOf(program, source).map((edit) => {
    const { operator, start, end } = edit;
    const scope = declarations.filter(({ span }) => span.start <= start && end <= span.end).map(({ name }) => name);
    const site = [file, ...scope, operator, source.slice(start, end).replace(/\s/g, "")].join(" ");

    counts.set(site, (counts.get(site) ?? 0) + 1);
    return { ...edit, file, source, key: `${site} ${counts.get(site)}` };
  });
}

export function mutatedSource({ source, start, end, replacement }: Mutation): string {
  return source.slice(0, start) + replacement + source.slice(end);
}
