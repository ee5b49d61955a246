// Prints the MLS module's records in a Node device's key store. Arguments: the SDK's modules, and the device's directory.
const [sdk, directory] = process.argv.slice(2);
const { FileEncryptionStore } = await import(`${sdk}/encryption-node.js`);
const store = new FileEncryptionStore(directory);
await store.open();
const records = (await store.read("mls/", "mls0", 1e6)).map(([name, value]) => {
  const [, scope, ...key] = name.split("/");
  return { scope, key: key.join("/"), value: Buffer.from(value).toString("base64") };
});
await store.close();
console.log(JSON.stringify(records));
