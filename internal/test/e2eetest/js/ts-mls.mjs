// The MLS side of a device that shares no code with the SDKs. The test speaks the protocol for it.
import { createInterface } from "node:readline";
import * as mls from "ts-mls";
import { createGroupInfo } from "ts-mls/createCommit.js";
import { makeKeyPackageRef } from "ts-mls/keyPackage.js";
import { decodeRatchetTree, encodeRatchetTree } from "ts-mls/ratchetTree.js";
import { createActor } from "../../../../clients/conformance/js-actor.mjs";

const name = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519";
const suite = await mls.getCiphersuiteImpl(mls.getCiphersuiteFromName(name));
const base64 = (data) => Buffer.from(data).toString("base64");
const decode = (data) => mls.decodeMlsMessage(data, 0)[0];
const encode = (wireformat, body) => mls.encodeMlsMessage({ version: "mls10", wireformat, ...body });
let packages, state;

const statics = {
  async packages(data) {
    const keys = await suite.signature.keygen();
    const now = BigInt(Math.floor(Date.now() / 1000));
    const lifetime = { notBefore: now - 3600n, notAfter: now + 80n * 86400n };
    const capabilities = { versions: ["mls10"], ciphersuites: [name], extensions: [], proposals: [], credentials: ["basic"] };
    const make = () => mls.generateKeyPackageWithKey({ credentialType: "basic", identity: data }, capabilities, lifetime, [], keys, suite);
    packages = [await make(), await make()];
    return packages.map((p) => encode("mls_key_package", { keyPackage: p.publicPackage }));
  },
  async welcome(data, tree) {
    const { welcome } = decode(data);
    const refs = await Promise.all(packages.map(async (p) => base64(await makeKeyPackageRef(p.publicPackage, suite.hash))));
    const used = packages.find((_, i) => welcome.secrets.some((s) => base64(s.newMember) === refs[i]));
    state = await mls.joinGroup(welcome, used.publicPackage, used.privatePackage, mls.emptyPskIndex, suite, decodeRatchetTree(tree, 0)[0]);
  },
  async process(data) {
    const result = await mls.processMessage(decode(data), state, mls.emptyPskIndex, mls.acceptAll, suite);
    state = result.newState;
    return result.message;
  },
  async encrypt(data) {
    const { newState, privateMessage } = await mls.createApplicationMessage(state, data, suite);
    state = newState;
    return encode("mls_private_message", { privateMessage });
  },
  async commit() {
    const { newState, commit } = await mls.createCommit({ state, cipherSuite: suite }, { wireAsPublicMessage: true });
    state = newState;
    // ts-mls omits the length before the key in external_pub, which RFC 9420 requires.
    const [{ extensionData: key }] = (await mls.createGroupInfoWithExternalPub(state, [], suite)).extensions;
    const externalPub = { extensionType: "external_pub", extensionData: Uint8Array.of(key.length, ...key) };
    const groupInfo = await createGroupInfo(state.groupContext, state.confirmationTag, state, [externalPub], suite);
    return {
      commit: encode(commit.wireformat, commit),
      tree: encodeRatchetTree(state.ratchetTree),
      groupInfo: encode("mls_group_info", { groupInfo }),
    };
  },
  status: () => ({
    epoch: Number(state.groupContext.epoch),
    authenticator: Buffer.from(state.keySchedule.epochAuthenticator).toString("hex"),
  }),
};

const receive = createActor({
  write: (line) => process.stdout.write(`${line}\n`),
  toBase64: base64,
  fromBase64: (text) => new Uint8Array(Buffer.from(text, "base64")),
  ParleyError: Error,
  statics,
});
createInterface(process.stdin).on("line", receive);
