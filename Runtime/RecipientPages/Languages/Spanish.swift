// Spanish. Machine-made: no speaker of the language has read it yet.
//
// A line a sentence, in the order of PageSentences.swift.

extension PageSentences {
    static let spanish: String = """
        Darse de baja
        Este enlace es de los correos de {sender} sobre {list}.
        Este enlace es de los correos de {sender}.
        Todavía no ha cambiado nada. Elija qué quiere dejar de recibir:
        Darse de baja de {list}
        Otras opciones: algunos temas o una pausa de 30 días
        Se ha dado de baja
        {sender} no le enviará más correos sobre {list}.
        Puede que se haya cortado o cambiado al copiarlo. Abra otra vez el enlace en el correo \
        original. No ha cambiado nada.
        Si eso no ayuda, responda al correo y pida al remitente que deje de escribirle.
        ¿Necesita ayuda?
        {sender} no le enviará más correos de este tipo.
        Su elección se ha deshecho
        Como antes, {sender} puede enviarle correos.
        Se puede deshacer durante 15 minutos y solo en la página que anunció el cambio. No ha \
        cambiado nada. Para volver a recibir estos correos, suscríbase con el remitente.
        Darse de baja de todos los correos de {sender}
        Si alguien le reenvió este correo, el enlace es de esa persona: los botones detienen sus \
        correos, no los de usted.
        Un mensaje que ya está en camino aún puede llegar. No tiene que hacer nada más.
        ¿Se equivocó de botón? Puede deshacerlo durante 15 minutos.
        Deshacer
        Las demás bajas, pausas o bloqueos siguen vigentes, por lo que es posible que no reciba \
        correos de {sender}.
        Esto ya no se puede deshacer aquí
        Este enlace no funciona
        Elija qué correos recibe
        Esta página muestra 32 temas como máximo.
        Hacer una pausa
        Ningún correo de {sender} sobre {list} durante 30 días. Después podrán volver a llegar.
        Ningún correo de {sender} durante 30 días. Después podrán volver a llegar.
        Pausa de 30 días
        Dejar todo
        Su elección está guardada
        {sender} no le enviará más correos sobre:
        {sender} no le enviará correos sobre {list} durante 30 días.
        {sender} no le enviará correos durante 30 días.
        {sender} no le enviará más correos de este tipo.
        Su elección se ha deshecho
        Como antes, {sender} puede enviarle correos.
        Se puede deshacer durante 15 minutos y solo en la página que anunció el cambio. No ha \
        cambiado nada. Para volver a recibir estos correos, suscríbase con el remitente.
        Volver a las opciones
        Quiero recibir estos temas
        Guardar mis preferencias
        No ha cambiado nada.
        Dado de baja
        Este enlace no permite reactivar los temas dados de baja.
        Volver a suscribirse
        Esta página no puede mostrar sus preferencias ahora. Sus bajas siguen vigentes.
        Ya se ha dado de baja de {list}.
        Ya se ha dado de baja de todos los correos de {sender}.
        {sender} no puede entregarle estos correos por ahora.
        Los correos están en pausa hasta el {date}.
        Terminar la pausa ahora
        Este enlace ha caducado
        Pida un enlace nuevo al remitente.
        Inténtelo de nuevo
        Aún no es seguro que su elección se haya guardado. Vuelva atrás y pulse el botón otra \
        vez dentro de un momento.
        Su comprobante, para conservarlo como prueba:
        Su respuesta no se ha guardado
        Es demasiado larga o está incompleta. Vuelva atrás y acórtela.
        Vuelva atrás y envíela de nuevo en un momento.
        Esta página no acepta respuestas.
        Solo guardamos las respuestas después de que se dé de baja.
        Sus datos se han borrado y no se conserva nada más sobre usted.
        Sus suscripciones no han cambiado.
        La baja detiene los correos comerciales. Seguirá recibiendo los mensajes esenciales, \
        como el restablecimiento de la contraseña.
        Este enlace es de los correos comerciales de {sender}.
        Darse de baja de los correos comerciales
        {sender} no le enviará más correos comerciales.
        Ya se ha dado de baja de los correos comerciales.
        Ningún correo comercial de {sender} durante 30 días. Después podrán volver a llegar.
        {sender} no le enviará correos comerciales durante 30 días.
        Correos comerciales
        Prefiero una pausa de 30 días
        Quiero recibir estos correos
        Este enlace no permite reactivar los correos cancelados.
        Se ha dado de baja de todos los correos de {sender}, salvo los mensajes de servicio, \
        como los de restablecimiento de contraseña.
        """
}
