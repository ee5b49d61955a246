package com.example.chat

import android.content.Context
import android.os.Build
import androidx.work.*
import kotlin.time.Duration.Companion.minutes

class OutboxWorker(context: Context, parameters: WorkerParameters) : CoroutineWorker(context, parameters) {
    override suspend fun doWork(): Result {
        val client = (applicationContext as ChatApplication).client.await()
        return if (client.drainOutbox(9.minutes)) Result.success() else Result.retry() // a worker has 10 minutes
    }
}

fun sendInBackground(context: Context) {
    val request = OneTimeWorkRequestBuilder<OutboxWorker>().setConstraints(Constraints(requiredNetworkType = NetworkType.CONNECTED))
    if (Build.VERSION.SDK_INT >= 31) request.setExpedited(OutOfQuotaPolicy.RUN_AS_NON_EXPEDITED_WORK_REQUEST)
    WorkManager.getInstance(context).enqueueUniqueWork("outbox", ExistingWorkPolicy.REPLACE, request.build())
}
