// Measures our Corosync client. Has the same arguments and output as corosync-beside.c.

import { openCorosync } from "../../runtime/plugin-host/corosync/client.ts";

const [seconds = 0, size = 0, window = 0, rounds = 0] = process.argv.slice(2).map(Number);
const message = new Uint8Array(size);
let received = 0;
let onMessage = (): void => undefined;

const group = await openCorosync((text) => process.stderr.write(`${text}\n`)).join("bench", (event) => {
  if (event.type !== "message") return;
  received += 1;
  onMessage();
});

/** Keeps a fixed number of messages in flight. Resolves with the messages per second. */
function flood(): Promise<number> {
  const begin = performance.now();
  const end = begin + seconds * 1_000;
  let sent = 0;
  return new Promise((resolve) => {
    onMessage = () => {
      while (sent - received < window && performance.now() < end) {
        group.send(message);
        sent += 1;
      }
      if (received === sent) resolve((sent / (performance.now() - begin)) * 1_000);
    };
    onMessage();
  });
}

function roundTrip(): Promise<number> {
  const begin = performance.now();
  return new Promise((resolve) => {
    onMessage = () => resolve((performance.now() - begin) * 1_000);
    group.send(message);
  });
}

const lines = [await flood()];
for (let round = 0; round < rounds; round += 1) lines.push(await roundTrip());
process.stdout.write(`${lines.map(Math.round).join("\n")}\n`);
await group.close();
