// Runs npm packages that are built on Redis's search and JSON commands, unmodified.
import { createRequire } from "node:module";
import { join } from "node:path";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { breadth } from "../breadth.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import { MAIN_DEPLOYMENTS, useDeployment } from "../system/search/deployments.ts";

let load: NodeJS.Require;
beforeEach((context) => {
  // LangChain must not send traces, whatever the developer's environment says.
  for (const product of ["LANGSMITH", "LANGCHAIN"]) {
    vi.stubEnv(`${product}_TRACING`, undefined);
    vi.stubEnv(`${product}_TRACING_V2`, undefined);
  }
  load = createRequire(join(requirePackages(context, "redis-libraries"), "package.json"));
});

/** Embeds a text as the counts of its letters. */
const embed = (text: string) =>
  Array.from("abcdefghijklmnopqrstuvwxyz", (letter) => text.split(letter).length - 1);
const embeddings = {
  embedQuery: async (text: string) => embed(text),
  embedDocuments: async (texts: string[]) => texts.map(embed),
};

const DOCUMENTS = [
  { pageContent: "red apples", metadata: { kind: ["fruit", "stocked"], price: 3 } },
  { pageContent: "green apples", metadata: { kind: ["fruit", "stocked"], price: 5 } },
  { pageContent: "apple press", metadata: { kind: ["tool", "stocked"], price: 90 } },
  { pageContent: "wooden hammer", metadata: { kind: ["tool", "stocked"], price: 12 } },
  { pageContent: "kiwi", metadata: { kind: ["fruit", "stocked"], price: 1 } },
];

const ALBUMS = [
  {
    title: "Running Up Hills",
    artist: "Ann-Marie & Co.",
    year: 1985,
    genres: ["pop", "art rock"],
    isLive: false,
    released: new Date("1985-09-16"),
    studio: { longitude: -0.12, latitude: 51.5 },
  },
  {
    title: "Quiet Rivers",
    artist: "Björn",
    year: 2001,
    genres: ["folk", "pop"],
    isLive: true,
    released: new Date("2001-03-01"),
    studio: { longitude: 18.07, latitude: 59.33 },
  },
];
const ALBUM_FIELDS = {
  title: { type: "text" },
  artist: { type: "string" },
  year: { type: "number", sortable: true },
  genres: { type: "string[]" },
  isLive: { type: "boolean" },
  released: { type: "date" },
  studio: { type: "point" },
};

interface Circle {
  origin(longitude: number, latitude: number): Circle;
  radius(radius: number): { kilometers: Circle };
}

// The tests in test/system/search/ run the same commands on every deployment.
describe.each(MAIN_DEPLOYMENTS.slice(0, breadth(1, Number.POSITIVE_INFINITY)))(
  "on %s",
  (deployment) => {
    const nextUrl = useDeployment(deployment);

    /** Connects with the version of node-redis that a package depends on. */
    async function clientOf(name: string) {
      const { createClient } = createRequire(load.resolve(name))("redis");
      const client = await createClient({ url: nextUrl() }).connect();
      onTestFinished(() => client.disconnect());
      return client;
    }

    it("LangChain's vector store adds, finds and deletes documents", async () => {
      const redisClient = await clientOf("@langchain/redis");
      const { RedisVectorStore } = load("@langchain/redis");
      const store = new RedisVectorStore(embeddings, { redisClient, indexName: "basic" });
      // The keys of the second batch are numbered from the document count in FT.INFO.
      await store.addDocuments(DOCUMENTS.slice(0, 3));
      await store.addDocuments(DOCUMENTS.slice(3));
      expect(await store.similaritySearch("anything", 10)).toHaveLength(DOCUMENTS.length);
      expect(await store.similaritySearchWithScore("red apples", 1)).toMatchObject([
        [DOCUMENTS[0], expect.closeTo(0, 5)],
      ]);
      await store.delete({ deleteAll: true });
      expect(await store.checkIndexExists()).toBe(false);
      expect(await redisClient.keys("doc:basic:*")).toEqual([]);
    });

    it("LangChain's vector store filters by metadata", async () => {
      const { FluentRedisVectorStore, Num, Tag, Text } = load("@langchain/redis");
      const store = await FluentRedisVectorStore.fromDocuments(DOCUMENTS, embeddings, {
        redisClient: await clientOf("@langchain/redis"),
        indexName: "fluent",
        ttl: 600,
        customSchema: [
          { name: "kind", type: "tag" },
          { name: "price", type: "numeric" },
        ],
      });
      const find = (filter: unknown) => store.similaritySearch("apples", 5, filter);
      expect(await find(Tag("kind").eq("tool"))).toMatchObject([DOCUMENTS[2], DOCUMENTS[3]]);
      expect(await find(Tag("kind").ne("tool").and(Num("price").gt(3)))).toMatchObject([
        DOCUMENTS[1],
      ]);
      expect(await find(Text("content").fuzzy("hamer"))).toMatchObject([DOCUMENTS[3]]);
    });

    it.each(["JSON", "HASH"])("redis-om searches all field types in %s", async (dataStructure) => {
      const { Repository, Schema } = load("redis-om");
      const schema = new Schema(`album${dataStructure}`, ALBUM_FIELDS, { dataStructure });
      const albums = new Repository(schema, await clientOf("redis-om"));
      const [first, second] = ALBUMS;
      await albums.save("first", first);
      await albums.createIndex();
      await albums.save("second", second);
      const where = (field: string) => albums.search().where(field);
      const nearLondon = (circle: Circle) => circle.origin(0, 51.5).radius(20).kilometers;
      for (const [search, expected] of [
        [where("title").matches("runs"), [first]],
        [where("title").matchesExactly("quiet rivers"), [second]],
        [where("artist").equals("Ann-Marie & Co."), [first]],
        [where("artist").not.equals("Björn"), [first]],
        [where("genres").contains("pop").sortDescending("year"), [second, first]],
        [where("isLive").true().and("year").between(2000, 2010), [second]],
        [where("released").before(new Date("1990-01-01")).or("year").gt(2001), [first]],
        [where("studio").inRadius(nearLondon), [first]],
      ]) {
        expect(await search.return.all(), search.query).toMatchObject(expected);
      }
      await albums.remove("first");
      expect(await albums.search().return.count()).toBe(1);
    });

    it("LangGraph resumes an interrupted graph from its checkpoint", async () => {
      const { Annotation, Command, interrupt, START, StateGraph } = load("@langchain/langgraph");
      const { RedisSaver } = load("@langchain/langgraph-checkpoint-redis");
      const log = Annotation({
        reducer: (a: string[], b: string[]) => [...a, ...b],
        default: () => [],
      });
      const graph = new StateGraph(Annotation.Root({ log }))
        .addNode("draft", () => ({ log: ["drafted"] }))
        .addNode("review", () => ({ log: [interrupt("approve?")] }))
        .addEdge(START, "draft")
        .addEdge("draft", "review");
      const open = async () => {
        const checkpointer = await RedisSaver.fromUrl(nextUrl());
        onTestFinished(() => checkpointer.end());
        return graph.compile({ checkpointer });
      };
      const config = { configurable: { thread_id: "thread-1" } };
      await (await open()).invoke({ log: ["asked"] }, config);

      const resumed = await open();
      expect(await resumed.invoke(new Command({ resume: "approved" }), config)).toEqual({
        log: ["asked", "drafted", "approved"],
      });
      const steps: number[] = [];
      for await (const state of resumed.getStateHistory(config)) steps.push(state.metadata.step);
      // Checkpoints of the same millisecond have no defined order.
      expect(steps.sort()).toEqual([-1, 0, 1, 2]);
      await resumed.checkpointer.deleteThread("thread-1");
      expect(await resumed.checkpointer.getTuple(config)).toBeUndefined();
    });

    it("LangGraph's store finds memories by key and by meaning", async () => {
      const { RedisStore } = load("@langchain/langgraph-checkpoint-redis/store");
      const store = await RedisStore.fromConnString(nextUrl(), {
        index: { dims: 26, embed: embeddings },
      });
      onTestFinished(() => store.close());
      const ada = ["users", "ada"];
      await store.put(ada, "likes-1", { text: "kiwi" });
      await store.put(ada, "likes-1", { text: "green apples" });
      await store.put(ada, "owns", { text: "wooden hammer" });
      await store.put(["shops"], "sells", { text: "apples" });
      expect(await store.get(ada, "likes-1")).toMatchObject({ value: { text: "green apples" } });
      expect(await store.search(["users"], { query: "apples" })).toMatchObject([
        { key: "likes-1" },
        { key: "owns" },
      ]);
      expect(await store.listNamespaces()).toEqual([["shops"], ada]);
      await store.delete(ada, "owns");
      expect(await store.search(ada)).toMatchObject([{ key: "likes-1" }]);
    });
  },
);
