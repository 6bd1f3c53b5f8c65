// Sends and receives application data over the entropy channel.
// Usage: node examples/snapshots.mjs
import { receiveSnapshots, sendSnapshot } from "ringlet/node";

const randomBytes = () => crypto.getRandomValues(new Uint8Array(16));
const secret = { key: randomBytes(), iv: randomBytes() }; // the sender and receiver share these

let prices = new Map([["tea", 3]]);
const sink = {
  async apply(snapshot) {
    prices = new Map(JSON.parse(await snapshot.text()));
  },
};

const receiver = await receiveSnapshots(sink, { listen: "127.0.0.1:0", ...secret });
try {
  const to = receiver.address;
  const newPrices = JSON.stringify([
    ["tea", 4],
    ["coffee", 5],
  ]);
  await sendSnapshot(newPrices, { to, ...secret });
  console.log(prices);
  await sendSnapshot("no prices", { to, ...secret }).catch(({ code }) => console.log(code, prices));
} finally {
  await receiver.close();
}
