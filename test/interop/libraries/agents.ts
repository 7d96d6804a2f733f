// Agents for the client libraries that `install` installs. Only the server's name is granted, so that a library which
// resolves it and caches the address needs the node's cache.

import { join } from "node:path";
import { type LibraryAgent, ROOT } from "../library-agents.ts";

export const INSTALLED = join(ROOT, "node_modules/.libraries");

interface ClientAgent extends LibraryAgent {
  /** The key of its server. */
  readonly service: string;
}

const permissions = { net: ["localhost:{target}/tcp"] };

function httpAgent(library: string, get: string, put: string): ClientAgent {
  const source = `import client from "${library}";
const urlOf = ({ params }) => "http://localhost:" + params.target + "/switch";
const read = async (ctx, url = urlOf(ctx)) => (await ${get}).on;
const write = (ctx, on, url = urlOf(ctx), body = String(on)) => ${put};`;
  return { service: "undici", permissions: { net: ["http://localhost:{target}/switch"] }, source };
}

/** `send` delivers `word` to `host` and `port`, and awaits the confirmation. The test reads the state at the server. */
function sender(service: string, imports: string, send: string): ClientAgent {
  const source = `import { once } from "node:events";
import ${imports};
let lastSent;
const read = () => lastSent;
async function write({ params }, on) {
  const host = "localhost", port = Number(params.target), word = on ? "switch-on" : "switch-off";
  ${send}
  lastSent = on;
}`;
  return { service, permissions, source };
}

export const CLIENT_AGENTS: Readonly<Record<string, ClientAgent>> = {
  axios: httpAgent("axios", "client.get(url).then(({ data }) => data)", "client.put(url, body)"),
  got: httpAgent("got", "client(url).json()", "client.put(url, { body })"),
  ky: httpAgent("ky", "client(url).json()", "client.put(url, { body }).text()"),
  "node-fetch": httpAgent("node-fetch", "(await client(url)).json()", 'client(url, { method: "PUT", body })'),
  mysql2: sender(
    "mariadb",
    'mysql from "mysql2/promise"',
    `const client = await mysql.createConnection({ host, port, user: "agent", password: "secret", database: "lab", ssl: { ca: params.ca }, disableEval: true });
  await client.execute("UPDATE switch SET is_on = ?", [on]);
  await client.end();`,
  ),
  postgres: sender(
    "pg",
    'postgres from "postgres"',
    `const sql = postgres({ host, port, user: "postgres", password: "secret", ssl: { ca: params.ca } });
  await sql\`UPDATE switch SET is_on = \${on}\`;
  await sql.end();`,
  ),
  redis: {
    ...sender(
      "ioredis",
      '{ createClient } from "redis"',
      `const client = await createClient({ socket: { path: params.target } }).connect();
  await client.set("on", String(on));
  await client.close();`,
    ),
    permissions: { unix: ["{target}"] },
  },
  ws: sender(
    "websocket",
    'Client from "ws"',
    `const client = new Client("ws://localhost:" + port);
  await once(client, "open");
  client.send(word);
  await once(client, "message");
  client.close();
  await once(client, "close");`,
  ),
  mqtt: sender(
    "mqtt",
    'mqtt from "mqtt"',
    `const client = await mqtt.connectAsync({ host, port });
  await client.publishAsync("lab", word, { qos: 1 });
  await client.endAsync();`,
  ),
  nats: sender(
    "nats",
    '{ connect } from "nats"',
    `const client = await connect({ servers: host + ":" + port });
  client.publish("lab", word);
  await client.flush();
  await client.close();`,
  ),
  amqplib: sender(
    "amqp",
    'amqp from "amqplib"',
    `const client = await amqp.connect("amqp://localhost:" + port);
  await (await client.createChannel()).assertQueue(word);
  await client.close();`,
  ),
  ldapts: sender(
    "ldap",
    '{ Client } from "ldapts"',
    `const client = new Client({ url: "ldap://localhost:" + port });
  await client.bind("cn=" + word, "secret");
  await client.unbind();`,
  ),
  ssh2: sender(
    "ssh",
    '{ Client } from "ssh2"',
    `const client = new Client().connect({ host, port, username: "agent", password: "secret", readyTimeout: 0 });
  await once(client, "ready");
  await new Promise((resolve, reject) => client.exec(word, (error, stream) => (error ? reject(error) : stream.on("close", resolve).resume())));
  await once(client.end(), "close");`,
  ),
  nodemailer: sender(
    "smtp",
    'nodemailer from "nodemailer"',
    `await nodemailer.createTransport({ host, port }).sendMail({ from: "a@example.test", to: "b@example.test", text: word });`,
  ),
};
