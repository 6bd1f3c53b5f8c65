// A ring member in a Durable Object. The Worker serves a visit counter, Redis commands over HTTP
// and WebSockets, and connections from other members.
import { memberObject } from "ringlet/workers";

export const Member = memberObject((env) => ({
  cluster: {
    rack: "rack3",
    tokens: "0",
    advertise: { host: env.HOST, port: Number(env.PORT) }, // this Worker's public address
    seeds: env.SEEDS.split(","),
    secret: env.CLUSTER_SECRET,
    previousSecret: env.PREVIOUS_CLUSTER_SECRET, // only while you replace the secret
  },
  password: env.PASSWORD,
  log: console,
}));

export default {
  async fetch(request, env) {
    const member = env.MEMBER.getByName("member");
    if (new URL(request.url).pathname !== "/visits") return member.fetch(request);
    const visits = await member.execute(["INCR", "visits"]);
    return new Response(`You are visitor ${visits} of the whole ring.\n`);
  },
};
