import type { Conversation, EncryptionStatus } from "@parleychat/client";
import { attempt, deviceLabel, may, resendText, t, useLive, useResendRequests, waitingText } from "@parleychat/react/internal";
import { Banner } from "../ui/Banner.tsx";
import { TextButton } from "../ui/buttons.tsx";
import { useColors } from "../ui/theme.ts";

const requestsMax = 3; // the next appear as these are answered

/** Says who cannot read an encrypted conversation yet, and lets the user resend to a member's new device. */
export function EncryptionBanners({ conversation, status }: { conversation: Conversation; status: EncryptionStatus | undefined }) {
  const live = useLive("people");
  const { warn } = useColors();
  const requests = useResendRequests(conversation) ?? [];
  const devices = [...requests, ...(status?.unverified ?? [])].map(({ device }) => device);
  const waiting = may.write(conversation) ? waitingText(conversation, status, live) : "";
  return (
    <>
      {requests.slice(0, requestsMax).map(({ user, device }) => (
        <Banner key={device} text={`${resendText(user, requests, live)}\n${t("Device {id}", { id: deviceLabel(device, devices) })}`}>
          <TextButton
            label={t("Resend")}
            color={warn}
            onPress={() => void attempt(live.client.encryption.approveResend(conversation.id, user, device))}
          />
        </Banner>
      ))}
      {!!waiting && <Banner text={waiting} />}
    </>
  );
}
