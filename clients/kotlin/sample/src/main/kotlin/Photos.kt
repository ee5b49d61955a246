package com.example.chat

import android.graphics.Bitmap
import android.graphics.drawable.BitmapDrawable
import androidx.activity.compose.rememberLauncherForActivityResult
import androidx.activity.result.PickVisualMediaRequest
import androidx.activity.result.contract.ActivityResultContracts.PickVisualMedia
import androidx.compose.runtime.Composable
import androidx.compose.ui.layout.ContentScale
import androidx.compose.ui.platform.LocalContext
import coil.compose.AsyncImage
import coil.imageLoader
import coil.request.ImageRequest
import coil.size.Precision
import kotlinx.coroutines.*
import okio.*
import java.io.File

@Composable
fun Picture(file: File, name: String) = AsyncImage(file, name, contentScale = ContentScale.Crop)

/** Returns what opens the system's picker. Encoding the photo again makes it small and upright, and removes its location. */
@Composable
fun rememberPhotoPicker(calls: CoroutineScope, onPhoto: suspend (ByteString, Int, Int) -> Unit): () -> Unit {
    val context = LocalContext.current
    val picker = rememberLauncherForActivityResult(PickVisualMedia()) { uri ->
        calls.launch(Dispatchers.Default) {
            val request = ImageRequest.Builder(context).data(uri ?: return@launch).size(1600).precision(Precision.INEXACT).build()
            val bitmap = (context.imageLoader.execute(request).drawable as? BitmapDrawable)?.bitmap ?: error("cannot read the photo")
            val jpeg = Buffer().apply { bitmap.compress(Bitmap.CompressFormat.JPEG, 85, outputStream()) }
            onPhoto(jpeg.readByteString(), bitmap.width, bitmap.height)
        }
    }
    return { picker.launch(PickVisualMediaRequest(PickVisualMedia.ImageOnly)) }
}
