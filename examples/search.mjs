// Indexes JSON documents, and queries them by text, by vector similarity and with an aggregation.
import { createClient } from "redis";
import { createNode } from "ringlet/node";

const node = await createNode({ listen: "127.0.0.1:0" });
const redis = await createClient({ url: node.url }).connect();

await redis.ft.create(
  "products",
  {
    "$.name": { type: "TEXT", AS: "name" },
    "$.kind": { type: "TAG", AS: "kind" },
    "$.price": { type: "NUMERIC", AS: "price" },
    "$.vector": {
      type: "VECTOR",
      AS: "vector",
      ALGORITHM: "HNSW",
      TYPE: "FLOAT32",
      DIM: 3,
      DISTANCE_METRIC: "COSINE",
    },
  },
  { ON: "JSON", PREFIX: "product:" },
);

// In an application, the vectors come from an embedding model.
const products = [
  { name: "Running shoes", kind: "shoes", price: 90, vector: [0.9, 0.1, 0] },
  { name: "Hiking boots", kind: "shoes", price: 150, vector: [0.2, 0.9, 0.1] },
  { name: "Jacket for rainy runs", kind: "clothes", price: 110, vector: [0.1, 1, 0] },
];
for (const [id, product] of products.entries()) await redis.json.set(`product:${id}`, "$", product);

const names = ({ documents }) => documents.map(({ value }) => value.name);

// Words match by their stem.
const cheap = await redis.ft.search("products", "run @price:[0 100]");
console.log(names(cheap)); // [ 'Running shoes' ]

const similar = await redis.ft.search("products", "@kind:{shoes}=>[KNN 1 @vector $query]", {
  PARAMS: { query: Buffer.from(Float32Array.of(0, 1, 0).buffer) },
});
console.log(names(similar)); // [ 'Hiking boots' ]

const { results } = await redis.ft.aggregate("products", "*", {
  STEPS: [
    {
      type: "GROUPBY",
      properties: "@kind",
      REDUCE: { type: "AVG", property: "@price", AS: "mean" },
    },
  ],
});
console.log(results.map(({ kind, mean }) => `${kind}: ${mean}`)); // [ 'clothes: 110', 'shoes: 120' ]

await redis.close();
await node.close();
