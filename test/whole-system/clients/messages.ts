// Publishers and subscribers of one channel, at each member and behind the balancer.
import { unfriendlyBytes, unfriendlyKey, unfriendlySize } from "../../unfriendly-data.ts";
import type { Subscriber } from "../history.ts";
import { type Connections, type Route, threeTimes } from "./connections.ts";
import { compare } from "./large-values.ts";

const PUBLISH_MS = 250;
const PING_MS = 500;
/** A publisher that gets no replies sends no more than this many messages. */
const MAX_UNANSWERED = 4;
/** A message begins with the publisher, the number of its connection and its own number. */
const HEADER_BYTES = 24;
const MAX_BYTES = 4200;
/** One of this many messages is longer than the buffers on its way. */
const LONG_EVERY = 40;
const MAX_LONG_BYTES = 70_000;

export async function startMessages(connections: Connections, prefix: string): Promise<void> {
  const channel = unfriendlyKey(`${prefix}:channel`);
  await threeTimes(async (member) => {
    connections.history.members[member]!.subscriber = await subscribe(connections, member, channel);
  });
  await threeTimes((index) =>
    subscribe(connections, "balancer", channel, `subscriber ${index + 1}`),
  );
  await threeTimes((member) => publish(connections, member, channel));
  await publish(connections, "balancer", channel);
}

function messageOf(header: string, number: number): Buffer {
  const maxBytes = number % LONG_EVERY === LONG_EVERY - 1 ? MAX_LONG_BYTES : MAX_BYTES;
  const message = unfriendlyBytes(header, unfriendlySize(header, HEADER_BYTES, maxBytes));
  message.write(header);
  return message;
}

async function publish(connections: Connections, route: Route, channel: string): Promise<void> {
  const client = connections.register("publisher", route);
  // A message that is sent again could rightly arrive twice.
  const redis = await connections.open(route, client.sessions, {
    autoResendUnfulfilledCommands: false,
  });
  let [number, unanswered] = [0, 0];
  redis.on("ready", () => {
    unanswered = 0;
  });
  connections.every(PUBLISH_MS, async () => {
    if (redis.status !== "ready" || unanswered >= MAX_UNANSWERED) return;
    const header = `${route} ${client.sessions.length} ${++number}`.padEnd(HEADER_BYTES);
    unanswered++;
    try {
      await redis.publish(channel, messageOf(header, number));
      client.successes.push(performance.now());
      if (typeof route === "number")
        connections.history.members[route]!.published.push(performance.now());
    } catch (error) {
      client.errors.push({ at: performance.now(), text: (error as Error).message });
    }
    unanswered--;
  });
}

/** The subscriber succeeds when it hears the publisher behind the balancer. */
async function subscribe(
  connections: Connections,
  route: Route,
  channel: string,
  name = "subscriber",
) {
  const client = connections.register(name, route);
  const subscriber: Subscriber = { client, pongs: [], messages: [] };
  connections.history.subscribers.push(subscriber);
  const redis = await connections.open(route, client.sessions);
  redis.on("messageBuffer", (_channel, message: Buffer) => {
    const header = message.toString("latin1", 0, HEADER_BYTES);
    const [publisher, connection, digits] = header.split(" ");
    const [at, number] = [performance.now(), Number(digits)];
    compare(connections, `${client.name}: a message`, message, messageOf(header, number));
    const from = publisher === "balancer" ? undefined : Number(publisher);
    const stream = `publisher ${publisher}, connections ${connection} and ${client.sessions.length}`;
    subscriber.messages.push({ at, from, stream, number });
    if (from === undefined) client.successes.push(at);
  });
  await redis.subscribe(channel);
  // A PING would reveal a dead connection, so the subscribers behind the balancer send none.
  if (route === "balancer") return subscriber;
  let isWaiting = false;
  connections.every(PING_MS, async () => {
    if (isWaiting) return;
    isWaiting = true;
    await redis.ping().then(
      () => subscriber.pongs.push(performance.now()),
      () => {},
    );
    isWaiting = false;
  });
  return subscriber;
}
