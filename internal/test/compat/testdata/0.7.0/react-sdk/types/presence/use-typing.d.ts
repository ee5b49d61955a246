import type { UserId } from "@parleychat/client";
export declare function useTyping(conversation: string | null | undefined): readonly UserId[];
