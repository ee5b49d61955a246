// The worker that encrypts media. Bundlers find a worker only by a relative path, so this file stands in for LiveKit's.
import "livekit-client/e2ee-worker";
