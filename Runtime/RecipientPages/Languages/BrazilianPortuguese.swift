// Brazilian Portuguese. Machine-made: no speaker of the language has read it yet.
//
// A line a sentence, in the order of PageSentences.swift.

extension PageSentences {
    static let brazilianPortuguese: String = """
        Cancelar inscrição
        Este link pertence aos e-mails de {sender} sobre {list}.
        Este link pertence aos e-mails de {sender}.
        Nada mudou ainda. Escolha o que você quer deixar de receber:
        Cancelar inscrição em {list}
        Outras opções: alguns assuntos ou uma pausa de 30 dias
        Sua inscrição foi cancelada
        {sender} não vai mais enviar e-mails sobre {list} para você.
        Ele pode ter sido cortado ou alterado ao ser copiado. Abra novamente o link no e-mail \
        original. Nada mudou.
        Se isso não resolver, responda ao e-mail e peça ao remetente que pare de escrever para \
        você.
        Precisa de ajuda?
        {sender} não vai mais enviar e-mails deste tipo para você.
        Sua escolha foi desfeita
        Como antes, {sender} pode enviar e-mails para você.
        É possível desfazer por 15 minutos e somente na página que informou a mudança. Nada \
        mudou. Para voltar a receber estes e-mails, inscreva-se com o remetente.
        Cancelar todos os e-mails de {sender}
        Se alguém encaminhou este e-mail para você, o link é dessa pessoa: os botões cancelam os \
        e-mails dela, não os seus.
        Uma mensagem que já está a caminho ainda pode chegar. Você não precisa fazer mais nada.
        Apertou o botão errado? Você pode desfazer isso por 15 minutos.
        Desfazer
        Outros cancelamentos, pausas ou bloqueios continuam valendo, então talvez você não \
        receba e-mails de {sender}.
        Não é mais possível desfazer isso aqui
        Este link não funciona
        Escolha quais e-mails você recebe
        Esta página mostra no máximo 32 assuntos.
        Fazer uma pausa
        Nenhum e-mail de {sender} sobre {list} por 30 dias. Depois eles podem voltar a chegar.
        Nenhum e-mail de {sender} por 30 dias. Depois eles podem voltar a chegar.
        Pausar por 30 dias
        Cancelar tudo
        Sua escolha foi salva
        {sender} não vai mais enviar para você e-mails sobre:
        {sender} não vai enviar e-mails sobre {list} para você por 30 dias.
        {sender} não vai enviar e-mails para você por 30 dias.
        {sender} não vai mais enviar e-mails deste tipo para você.
        Sua escolha foi desfeita
        Como antes, {sender} pode enviar e-mails para você.
        É possível desfazer por 15 minutos e somente na página que informou a mudança. Nada \
        mudou. Para voltar a receber estes e-mails, inscreva-se com o remetente.
        Voltar às opções
        Quero receber estes assuntos
        Salvar minhas escolhas
        Nada mudou.
        Cancelado
        Este link não permite reativar assuntos cancelados.
        Inscrever-se novamente
        Esta página não consegue mostrar suas escolhas agora. O que você cancelou continua \
        cancelado.
        Você já cancelou a inscrição em {list}.
        Você já cancelou todos os e-mails de {sender}.
        {sender} não consegue entregar estes e-mails para você no momento.
        Os e-mails estão pausados até {date}.
        Encerrar a pausa agora
        Este link expirou
        Peça um novo link ao remetente.
        Tente novamente
        Ainda não é certo que sua escolha foi salva. Volte e aperte o botão novamente em \
        instantes.
        Seu comprovante, para guardar como prova:
        Sua resposta não foi salva
        Ela é longa demais ou está incompleta. Volte e encurte-a.
        Volte e envie-a novamente em instantes.
        Esta página não aceita respostas.
        Só salvamos respostas depois que você cancela a inscrição.
        Seus dados foram apagados e nada mais é guardado sobre você.
        Suas inscrições não foram alteradas.
        O cancelamento interrompe os e-mails de marketing. Você continuará recebendo as \
        mensagens essenciais, como a redefinição de senha.
        Este link pertence aos e-mails de marketing de {sender}.
        Cancelar os e-mails de marketing
        {sender} não vai mais enviar e-mails de marketing para você.
        Você já cancelou os e-mails de marketing.
        Nenhum e-mail de marketing de {sender} por 30 dias. Depois eles podem voltar a chegar.
        {sender} não vai enviar e-mails de marketing para você por 30 dias.
        E-mails de marketing
        Prefiro uma pausa de 30 dias
        Quero receber estes e-mails
        Este link não pode reativar e-mails cancelados.
        Você cancelou todos os e-mails de {sender}, exceto mensagens de serviço, como as de \
        redefinição de senha.
        """
}
