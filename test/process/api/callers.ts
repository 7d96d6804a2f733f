// The source of a program that makes many connections to a control socket, and reports one line.
//
//   flood SOCKET        Connects until it is refused, and keeps its connections.
//   call SOCKET COUNT   Opens COUNT connections. When all are open, it sets an attribute on each, as an agent's crm_attribute does.

export const CALLERS = `
const { connect } = require("node:net");
const { createInterface } = require("node:readline");
const [mode, path, count] = process.argv.slice(2);
const hex = (text) => Buffer.from(text).toString("hex");

async function open() {
  const socket = connect(path).on("error", () => {});
  const lines = createInterface(socket)[Symbol.asyncIterator]();
  const next = async () => JSON.parse((await lines.next()).value);
  return { socket, next, first: await next() };
}

async function flood() {
  for (;;) {
    const { first } = await open();
    if (first.error) return first.error.code;
  }
}

async function call() {
  const clients = await Promise.all(Array.from({ length: Number(count) }, open));
  const outcomes = clients.map(async ({ socket, next, first }, at) => {
    if (first.error) return first.error.code;
    const words = ["-l", at % 2 ? "reboot" : "forever", "-n", "call" + at, "-v", "done"].map(hex);
    const params = { quick: true, name: "crm_attribute", words, resource: hex("r" + at) };
    socket.write(JSON.stringify({ id: 1, method: "cluster-tool", params }) + "\\n");
    const { result, error } = await next();
    return error ? error.code : "exit " + result.code;
  });
  return [...new Set(await Promise.all(outcomes))].join();
}

({ flood, call })[mode]().then(console.log);
setInterval(() => {}, 60_000);
`;
