// Ambient type declarations for Vercel's edge runtime.

declare module "*.wasm?module" {
  const module: WebAssembly.Module;
  export default module;
}
