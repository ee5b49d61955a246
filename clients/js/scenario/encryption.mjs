// The steps about end-to-end encryption.

/** Marks another actor's user as verified, with the safety number that that actor shows. */
export async function verify(actor, id, of) {
  const { number } = await of.client.encryption.safetyNumber(id, actor.user);
  await actor.client.encryption.verify(id, of.user, number);
}

/** Carries out a step about the user's devices. */
export async function account(player, actor, step) {
  const { encryption: own } = actor.client;
  const other = player.actors.get(step.of);
  switch (step.do) {
    case "logOut":
      await actor.client.logOut();
      return actor.close();
    case "link":
      await own.link(await other.client.encryption.linkCode());
      return other.client.encryption.awaitLink();
    case "approveResend":
      return own.approveResend(player.room(step.in), step.user);
    case "enableBackup":
      actor.recoveryCode = await own.enableBackup();
      return undefined;
  }
  return own.restore(other.recoveryCode);
}
