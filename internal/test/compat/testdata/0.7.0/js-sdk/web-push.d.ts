import { type ClientApi } from "./index.js";
export interface WebPushOptions {
    readonly hidePreview?: boolean;
}
export declare function subscribeWebPush(client: Pick<ClientApi, "push">, registration: ServiceWorkerRegistration, options?: WebPushOptions): Promise<PushSubscription>;
export declare function unsubscribeWebPush(client: Pick<ClientApi, "push">, registration: ServiceWorkerRegistration): Promise<void>;
